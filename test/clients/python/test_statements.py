"""The classification of SQL statements by their text."""

import pytest

from onceward._db.statements import is_write


@pytest.mark.parametrize(
    ("sql", "expected"),
    [
        ("insert into t values (1)", True),
        ("/* app\n*/ -- shop\n UPDATE t SET n = 1", True),
        ("WITH new AS (INSERT INTO t VALUES (1) RETURNING n) SELECT n FROM new", True),
        ("WITH old AS (SELECT 1)\nDELETE FROM t", True),
        ("WITH locked AS (SELECT n FROM t FOR UPDATE) SELECT * FROM locked FOR UPDATE", False),
        ("/* insert */ SELECT update_count FROM t", False),
    ],
)
def test_a_write_is_found_behind_comments_and_in_a_cte(sql, expected):
    assert is_write(sql) is expected
