DROP TABLE IF EXISTS customers, orders;
SELECT setseed(0.5);
CREATE TABLE customers AS SELECT id, 'Customer ' || id AS name, id % 12 AS region FROM generate_series(1, 5000) id;
CREATE TABLE orders AS
    SELECT id, id / 1000 AS day, 1 + (random() * 4999)::int AS customer_id, (random() * 500)::int AS product,
        (random() * 200)::numeric(8, 2) AS amount
    FROM generate_series(1, 365000) id;
ALTER TABLE customers ADD PRIMARY KEY (id);
CREATE INDEX ON orders (day);
CREATE INDEX ON orders (customer_id);
VACUUM ANALYZE;
