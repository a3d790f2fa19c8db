scenario: overselling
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
  repeatable_read_counting: {services: {shop: {process: {count_orders: {level: 1}}}}}
  serializable_counting: {services: {shop: {process: {count_orders: {level: 2}}}}}
  for_update: {services: {shop: {process: {decrement_stock: {for_update: true}}}}}
expect:
  - {variant: read_committed, that: no_overselling_violations > 10}
  - {variant: repeatable_read, that: no_overselling}
  - {variant: repeatable_read_counting, that: no_overselling_violations > 5}
  - {variant: serializable_counting, that: no_overselling}
  - {variant: for_update, that: no_overselling}
