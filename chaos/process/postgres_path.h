/* Finds PostgreSQL's server programs, which many packages install outside PATH. */
#ifndef SEVER_CHAOS_PROCESS_POSTGRES_PATH_H
#define SEVER_CHAOS_PROCESS_POSTGRES_PATH_H

/* Puts the directory of one server version first in PATH, so that all programs come from it. If the
 * program `postgres` can be found already, that version is used, and PATH changes only if the
 * program is a link. Otherwise it is the newest version below `prefix` (normally "/usr"), in
 * lib/postgresql/VERSION/bin (Debian and Ubuntu) or pgsql-VERSION/bin (PostgreSQL's RPM packages).
 * Call it before other threads read the environment. */
void postgres_path_add(const char *prefix);

#endif
