/* Performs the steps of a job. They touch nothing but the job and its files. */
#include "examples/common/store/job.h"

#include <errno.h>
#include <sys/param.h>

/* A snapshot leaves as much space free as it takes, up to this limit, because a failed write to the
 * log is fatal. */
enum { LOG_RESERVE_BYTES = 256 << 10 };

[[nodiscard]]
static int perform(struct store_job *job, enum store_step step)
{
    const struct store_files *files = job->files;
    const struct store_file_operations *io = files->operations;
    switch (step) {
    case STORE_CREATE:
        job->file = io->open(files, "snapshot.new", true);
        return job->file < 0 ? job->file : 0;
    case STORE_WRITE:
        if (io->has_room &&
            !io->has_room(files, job->length + MIN(job->offset + job->length, LOG_RESERVE_BYTES)))
            return -ENOSPC;
        return io->write(files, job->file, job->bytes, job->length, job->offset);
    case STORE_TRUNCATE:
        return io->truncate(files, job->file, job->offset);
    case STORE_SYNC:
        return io->sync(files, job->file, false);
    case STORE_RENAME:
        return io->rename(files, "snapshot.new", "snapshot");
    case STORE_SYNC_DIRECTORY:
        return io->sync(files, files->directory, false);
    case STORE_CLOSE:
        io->close(files, job->file);
        job->file = -1;
    }
    return 0;
}

bool store_job_step(struct store_job *job)
{
    unsigned step = job->steps & -job->steps;
    job->code = perform(job, (enum store_step)step);
    job->steps = job->code ? 0 : job->steps - step;
    return job->steps == 0;
}
