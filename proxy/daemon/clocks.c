/* Theory of operation. Pages are listed in the order in which their nodes appeared. That is usually
 * the ruleset's order, so each lookup starts after the previous match. */
#include "proxy/daemon/clocks.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "proxy/base/safe_path.h"
#include "proxy/base/text.h"
#include "proxy/clock/clock_control.h"

struct page {
    struct page *next;
    struct clock_page_file *file;
    char node[RULESET_NAME_MAX];
    char *path; /* Its last component is the name within the directory. */
};

struct clocks {
    const char *directory;
    int directory_fd; /* open while there are pages, and -1 otherwise */
    bool keep;
    struct page *pages;
};

struct clocks *clocks_create(const char *directory, bool keep)
{
    struct clocks *clocks = memory_allocate_zeroed(1, sizeof(*clocks));
    clocks->directory = directory;
    clocks->directory_fd = -1;
    clocks->keep = keep;
    return clocks;
}

static struct page *find_page(const struct clocks *clocks, const char *node)
{
    struct page *page = clocks->pages;
    while (page && strcmp(page->node, node) != 0)
        page = page->next;
    return page;
}

/* Finds the node's page, trying the successor of `after` first. */
static struct page *find_page_after(const struct clocks *clocks, const struct page *after,
                                    const char *node)
{
    struct page *next = after ? after->next : clocks->pages;
    return next && strcmp(next->node, node) == 0 ? next : find_page(clocks, node);
}

static const char *name_of(const struct page *page)
{
    return strrchr(page->path, '/') + 1;
}

/* Creates the node's page and stores it in `link`, the tail pointer of the list. */
[[nodiscard]]
static int add_page(struct clocks *clocks, struct page **link, const char *node,
                    struct error *error)
{
    if (clocks->directory_fd < 0)
        clocks->directory_fd = safe_path_open_directory(AT_FDCWD, clocks->directory, error);
    if (clocks->directory_fd < 0)
        return clocks->directory_fd;
    struct text path = {0};
    struct page *page = memory_allocate_zeroed(1, sizeof(*page));
    text_append(&path, "%s/%s.clock", clocks->directory, node);
    snprintf(page->node, sizeof(page->node), "%s", node);
    page->path = memory_copy_text(text_get(&path));
    text_free(&path);
    int result = clock_page_create(clocks->directory_fd, name_of(page), &page->file, error);
    if (result) {
        free(page->path);
        free(page);
        return result;
    }
    *link = page;
    return 0;
}

static void close_unused_directory(struct clocks *clocks)
{
    if (clocks->pages || clocks->directory_fd < 0)
        return;
    close(clocks->directory_fd);
    clocks->directory_fd = -1;
}

/* Returns whether the ruleset has the node. The index *hint is tried first, and is advanced past
 * the match. */
static bool has_node(const struct ruleset *ruleset, const char *name, size_t *hint)
{
    const struct ruleset_node *node = *hint < ruleset->node_count ? &ruleset->nodes[*hint] : NULL;
    if (!node || strcmp(node->name, name) != 0)
        node = ruleset_find_node(ruleset, name);
    if (node)
        /* NOLINTNEXTLINE(clang-analyzer-core.NullPointerArithm): The node is in that array. */
        *hint = (size_t)(node - ruleset->nodes) + 1;
    return node != NULL;
}

/* Destroys the pages of nodes that are not in `ruleset`, or all pages if it is NULL. */
static void drop_pages(struct clocks *clocks, const struct ruleset *ruleset)
{
    size_t hint = 0;
    for (struct page **link = &clocks->pages; *link;) {
        struct page *page = *link;
        if (ruleset && has_node(ruleset, page->node, &hint)) {
            link = &page->next;
            continue;
        }
        *link = page->next;
        clock_page_destroy(page->file, clocks->directory_fd,
                           !ruleset && clocks->keep ? NULL : name_of(page));
        free(page->path);
        free(page);
    }
    close_unused_directory(clocks);
}

void clocks_destroy(struct clocks *clocks)
{
    if (!clocks)
        return;
    drop_pages(clocks, NULL);
    free(clocks);
}

static void remove_pages_from(struct clocks *clocks, struct page **link)
{
    while (*link) {
        struct page *page = *link;
        *link = page->next;
        clock_page_destroy(page->file, clocks->directory_fd, name_of(page));
        free(page->path);
        free(page);
    }
    close_unused_directory(clocks);
}

int clocks_check(const struct ruleset *ruleset, const char *only, struct error *error)
{
    for (size_t i = 0; only && i < ruleset->clock_count; i++)
        if (strcmp(ruleset->clocks[i].node, only) != 0)
            return error_set(error, -EINVAL,
                             "no program runs under the clock of %s: sever with can shift only the "
                             "command's clock, and needs an option such as --clock manual for that",
                             ruleset->clocks[i].node);
    return 0;
}

int clocks_prepare(struct clocks *clocks, const struct ruleset *ruleset, struct error *error)
{
    struct page **end = &clocks->pages, *found = NULL;
    while (*end)
        end = &(*end)->next;
    struct page **link = end; /* New pages are appended to the list. */
    for (size_t i = 0; i < ruleset->node_count; i++) {
        const char *node = ruleset->nodes[i].name;
        found = find_page_after(clocks, found, node);
        if (found)
            continue;
        int result = add_page(clocks, link, node, error);
        if (result) {
            remove_pages_from(clocks, end);
            return result;
        }
        found = *link;
        link = &found->next;
    }
    return 0;
}

void clocks_commit(struct clocks *clocks, const struct ruleset *ruleset)
{
    int64_t now_ns = wall_now_ns();
    drop_pages(clocks, ruleset);
    for (struct page *page = clocks->pages; page; page = page->next) {
        const struct ruleset_clock *clock = ruleset_find_clock(ruleset, page->node);
        clock_page_set(page->file, clock ? &clock->rule : &(struct clock_rule){0}, now_ns);
    }
}

const char *clocks_path(const struct clocks *clocks, const char *node)
{
    const struct page *page = find_page(clocks, node);
    return page ? page->path : "";
}
