{"type":"value","value":7}
ERR_CONN
{"type":"value","value":7}
ERR_CONN
{"type":"value","value":7}
