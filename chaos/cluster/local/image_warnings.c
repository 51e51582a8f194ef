#include "chaos/cluster/local/image_warnings.h"

#include "chaos/cluster/local/image_internal.h"
#include "chaos/cluster/local/internal.h"
#include "chaos/experiment/experiment.h"

static void warn_of_limits(const struct node_image *image, const char *node, struct text *warnings)
{
    for (unsigned i = 0; i < EXPERIMENT_ULIMITS; i++) {
        const struct experiment_ulimit *wanted = &image->wanted->ulimits[i];
        rlim_t granted = image->process.limits[i].values.rlim_max;
        if (wanted->is_set && granted < wanted->hard)
            text_append(warnings,
                        "%s gets the ulimit %s=%llu instead of %lld, because Sever cannot raise "
                        "its own hard limit that far: raise it before you start Sever\n",
                        node, experiment_ulimit_names[i], (unsigned long long)granted,
                        (long long)wanted->hard);
    }
}

void image_warnings_append_setup(const struct real_cluster *cluster, struct text *warnings)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    for (size_t i = 0; i < experiment_launch_count(section); i++) {
        const struct node_image *image = cluster->nodes[i].local->image;
        if (image)
            warn_of_limits(image, section->nodes[i], warnings);
    }
}
