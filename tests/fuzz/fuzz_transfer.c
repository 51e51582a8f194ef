/* Reads any bytes as the stream of files between `sever run` and its pod. The receiver either
 * returns a message or gives a reason, and it creates nothing beside its directory. */
#include "tests/fuzz/fuzz.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/run/directory.h"
#include "chaos/run/pod/transfer.h"

enum { SLASHES_MAX = 60 }; /* directory_discard does not remove much deeper directories. */

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    size_t slashes = 0;
    for (size_t i = 0; i < size; i++)
        slashes += bytes[i] == '/' || bytes[i] == '\\'; /* An escape can stand for a slash. */
    if (size == 0 || slashes > SLASHES_MAX)
        return 0;
    char parent[] = "/tmp/sever-fuzz-XXXXXX", path[sizeof(parent) + sizeof("/run")];
    char *text = fuzz_copy_text(bytes, size);
    json_t *message = NULL;
    require(mkdtemp(parent) != NULL);
    snprintf(path, sizeof(path), "%s/run", parent);
    require(mkdir(path, 0700) == 0);
    int directory = open(path, O_DIRECTORY | O_CLOEXEC);
    FILE *in = fmemopen(text, size, "r");
    require(directory >= 0 && in != NULL);
    bool is_read = fuzz_is_read(transfer_receive(in, directory, &message, &fuzz_error));
    require(is_read == (message != NULL));
    json_decref(message);
    fclose(in);
    free(text);
    directory_discard(directory, path, false);
    close(directory);
    require(rmdir(parent) == 0);
    return 0;
}
