#!/bin/sh
# Stores the order whose number is the query, and answers with the number of orders.
printf 'Content-Type: text/plain\r\n\r\n'
psql -qAt -v ON_ERROR_STOP=1 -v "id=$QUERY_STRING" <<END
insert into orders values (:'id') on conflict do nothing;
select 'stored ' || count(*) from orders;
END
