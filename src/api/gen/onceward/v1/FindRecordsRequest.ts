// Original file: proto/onceward/v1/admin.proto


export interface FindRecordsRequest {
  'namespace'?: (string);
  'key'?: (string);
  'operation'?: (string);
  'stream'?: (string);
  'scope'?: (string);
  'scopeParts'?: ({[key: string]: string});
  'path'?: (string);
  'exact'?: (boolean);
  '_operation'?: "operation";
}

export interface FindRecordsRequest__Output {
  'namespace': (string);
  'key': (string);
  'operation'?: (string);
  'stream': (string);
  'scope': (string);
  'scopeParts': ({[key: string]: string});
  'path': (string);
  'exact': (boolean);
  '_operation'?: "operation";
}
