-- A new server admits root only from localhost, but the clients connect to the node's address.
set sql_log_bin = 0;
create user if not exists root@'%';
grant all on *.* to root@'%';
