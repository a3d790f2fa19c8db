# yaml-language-server: $schema=../schema.json
scenario: overselling
title: Overselling at each isolation level
question: >-
  A transaction checks the stock, takes 20 ms for the payment, and records the sale. Which isolation level keeps it from
  selling more than there is?
predict: >-
  Two buyers both see one unit left. What stops the second if they update the same row, and what if each inserts an
  order?
look_at: >-
  Look at the violations and the errors. Read committed loses updates. Repeatable read aborts the second writer of a
  row, but not two buyers who count orders and insert their own. Serializable stops both, by failing requests. FOR
  UPDATE lets buyers wait instead.

run: {duration: 10s, warmup: 0s, replications: 6}
stores:
  db: {postgres: {tables: {stock: {rows: 40, columns: {left: 2}}}}}
services:
  shop: {instances: 2, process: decrement_stock}
traffic:
  buyers: {to: shop, arrivals: poisson(40/s), timeout: 2s, workload: {flash_sales: {products: 40, units: 2}}}

variants:
  read_committed: {}
  repeatable_read: {services: {shop: {process: {decrement_stock: {level: 1}}}}}
  # Level 1 gives the same result as read committed: it does not protect a count.
  repeatable_read_counting: {services: {shop: {process: {count_orders: {level: 1}}}}}
  serializable_counting: {services: {shop: {process: {count_orders: {level: 2}}}}}
  for_update: {services: {shop: {process: {decrement_stock: {for_update: true}}}}}

expect:
  - {variant: read_committed, that: no_overselling_violations > 10}
  - {variant: repeatable_read, that: no_overselling}
  - {variant: repeatable_read_counting, that: no_overselling_violations > 5}
  - {variant: serializable_counting, that: no_overselling}
  - {variant: for_update, that: no_overselling}
