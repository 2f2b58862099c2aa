ERR_CONN
{"type":"value","value":null}
ERR_CONN
{"type":"value","value":8}
{"type":"value","value":8}
