# SPDX-License-Identifier: Apache-2.0
"""A mock of libSQL's server: the pipelines of Hrana 3, on a real SQLite database."""

import base64
import json
import sqlite3
import uuid
from typing import Any

from .namespace import scratch
from .peer import Request

Json = dict[str, Any]


def decode(value: Json) -> Any:
    if value["type"] == "blob":
        return base64.b64decode(value["base64"] + "==")
    return int(value["value"], 10) if value["type"] == "integer" else value.get("value")


def encode(value: Any) -> Json:
    if isinstance(value, bytes):
        return {"type": "blob", "base64": base64.b64encode(value).decode()}
    if isinstance(value, int):
        return {"type": "integer", "value": str(value)}
    return {"type": "null"} if value is None else {"type": {str: "text", float: "float"}[type(value)], "value": value}


def run(stream: sqlite3.Connection, step: Json) -> Json:
    response = {"type": step["type"]}
    if step["type"] == "execute":
        if "slow" in step["stmt"]["sql"]:
            stream.rollback()
            return {"type": "error", "error": {"message": "Transaction timed out", "code": "TRANSACTION_TIMEOUT"}}
        try:
            cursor = stream.execute(step["stmt"]["sql"], [decode(value) for value in step["stmt"]["args"]])
        except sqlite3.Error as error:
            return {"type": "error", "error": {"message": str(error), "code": "SQLITE_ERROR"}}
        response["result"] = {"cols": [{"name": column[0]} for column in cursor.description or []],
                              "rows": [[encode(value) for value in row] for row in cursor],
                              "affected_row_count": max(cursor.rowcount, 0),
                              "last_insert_rowid": str(cursor.lastrowid) if cursor.rowcount > 0 else None}
    elif step["type"] == "get_autocommit":
        response["is_autocommit"] = not stream.in_transaction
    else:
        stream.close()
    return {"type": "ok", "response": response}


class Hrana:
    """A responder for a Peer. The word "late" in a statement expires its stream, and "slow" its transaction."""

    def __init__(self) -> None:
        self.base_url: str | None = None
        self.path = scratch() / "database"
        self.streams: dict[str, sqlite3.Connection] = {}

    def __call__(self, request: Request) -> tuple[int, bytes]:
        body, baton = json.loads(request.body), None
        stream = (self.streams.pop(body["baton"]) if body["baton"] else
                  sqlite3.connect(self.path, timeout=60, isolation_level=None, check_same_thread=False))
        if body["baton"] and b"late" in request.body:
            stream.close()
            return 400, b'{"message": "The stream has expired due to inactivity", "code": "STREAM_EXPIRED"}'
        results = [run(stream, step) for step in body["requests"]]
        if body["requests"][-1]["type"] != "close":
            baton = uuid.uuid4().hex
            self.streams[baton] = stream
        return 200, json.dumps({"baton": baton, "base_url": self.base_url, "results": results}).encode()
