experiment: apkv/cart.yaml

terminal:
  summary: a shopping cart that stays open (eventual consistency)
  question: >-
    Customers change one cart on both sides of a partition. What does it contain after the partition
    heals?
  verdict: pass
  answer: >-
    It contains every item that was added and not removed. For a while each side saw only its own
    changes. A removed item is gone on both sides, and an item that was added elsewhere in the
    meantime stays.

browser:
  title: A cart that is never closed
  scenario: Customers on both sides of a network partition add items to one cart and remove them.
  question: What is in the cart after the partition heals?
  outcome: first-expectation
  choices:
    - The changes of both sides
    - Some changes are lost
  reasons:
    The changes of both sides: >-
      For a while each side saw only its own changes. Then they were merged, and none was lost. This
      is eventual consistency.
