{"type":"reply","value":7}
{"type":"reply","value":7}
{"type":"reply","value":8}
{"type":"reply","value":8}
