"""A thin reporting API. PostgreSQL does nearly all of the work."""

import os
from typing import Any

import sqlalchemy
from flask import Flask
from prometheus_flask_exporter import PrometheusMetrics

app = Flask(__name__)
PrometheusMetrics(app, group_by="url_rule")
engine = sqlalchemy.create_engine(os.environ["DATABASE_URL"], pool_size=8)


def query(*statements: str, **values: int) -> list[list[str]]:
    with engine.connect() as connection:
        results = [connection.execute(sqlalchemy.text(statement), values).all() for statement in statements]
    return [list(map(str, row)) for rows in results for row in rows]


@app.get("/customers/<int:number>")
def customer(number: int) -> Any:
    return query(
        "SELECT name, region FROM customers WHERE id = :id",
        "SELECT id, amount FROM orders WHERE customer_id = :id ORDER BY day DESC LIMIT 10",
        id=number + 1,
    )


@app.get("/revenue/<int:number>")
def revenue(number: int) -> Any:
    return query(
        "SELECT product, sum(amount) FROM orders WHERE day BETWEEN :day AND :day + :days "
        "GROUP BY product ORDER BY 2 DESC LIMIT 10",
        day=number,
        days=40 + number % 60,
    )


@app.get("/regions/<int:number>")
def regions(number: int) -> Any:
    return query(
        "SELECT region, count(DISTINCT customer_id), avg(amount) FROM orders JOIN customers c ON c.id = customer_id "
        "WHERE day BETWEEN :day AND :day + 60 GROUP BY region",
        day=number,
    )
