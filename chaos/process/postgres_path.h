/* Finds PostgreSQL's server programs, which many packages install outside PATH. */
#ifndef SEVER_CHAOS_PROCESS_POSTGRES_PATH_H
#define SEVER_CHAOS_PROCESS_POSTGRES_PATH_H

/* Does nothing if the program `postgres` can be found already. Otherwise it puts the directory of
 * the newest server below `prefix` (normally "/usr") first in PATH, so that all programs come from
 * one version. Debian and Ubuntu use lib/postgresql/VERSION/bin, and PostgreSQL's own RPM packages
 * use pgsql-VERSION/bin. Call it before other threads read the environment. */
void postgres_path_add(const char *prefix);

#endif
