# SPDX-License-Identifier: Apache-2.0
"""A connection to the JSON gateway that every etcd node has."""
import base64
import http.client
import json
from typing import Any


def coded(text: object) -> str:
    """The gateway takes keys and values in Base64."""
    return base64.b64encode(str(text).encode()).decode()


class EtcdClient(http.client.HTTPConnection):
    def post(self, path: str, **body: object) -> Any:
        """Raises ConnectionError if the node refuses the request, or breaks off its reply."""
        try:
            self.request("POST", f"/v3/{path}", json.dumps(body))
            reply = self.getresponse()
            text = reply.read()
        except http.client.HTTPException as error:
            raise ConnectionError(error) from error
        if reply.status != 200:
            raise ConnectionError(text)
        return json.loads(text)

    def leads(self) -> bool:
        status = self.post("maintenance/status")
        return bool(status.get("leader") == status["header"]["member_id"])
