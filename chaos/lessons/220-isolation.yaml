experiment: postgres/bank.yaml

terminal:
  summary: lost updates in one database (needs PostgreSQL)
  files: [postgres/postgresql.conf, postgres/pg_hba.conf]
  question: >-
    Clients transfer money within one PostgreSQL server, without any fault. Does the total stay the
    same?
  verdict: fail
  answer: >-
    No. Two transfers read the same balance, and the second overwrote the first. The default
    isolation level, 'read committed', allows this lost update. 'repeatable read' aborts the second
    transfer.
