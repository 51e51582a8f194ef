experiment: cap/overdraft.yaml

terminal:
  summary: an available bank pays the same money twice
  question: >-
    One of a bank's three servers is isolated, and every cash machine keeps paying. What do the
    accounts show after the partition heals?
  verdict: fail
  answer: >-
    Both sides paid out the same money, and the negative balances show how much. Even without a
    partition the total is briefly wrong, because the two updates of a transfer arrive separately.

browser:
  title: A bank that always pays
  workload: {keys: 5, rate: 30} # The page can show at most five accounts.
  scenario: >-
    The same bank gets the same partition, but uses the store that always responds. The accounts
    hold 500 in total.
  question: Does an auditor always find 500, and no account below 0?
  outcome: first-expectation
  choices:
    - Yes, always
    - No
  reasons:
    No: >-
      A transfer is two updates, and they reach the other servers separately. Also, both sides of a
      partition can pay out the same money, and no merge can bring it back.
