{"type":"written"}
ERR_CONN
{"type":"value","value":7}
{"type":"value","value":8}
tail
