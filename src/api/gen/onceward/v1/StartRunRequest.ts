// Original file: proto/onceward/v1/admin.proto


export interface StartRunRequest {
  'namespace'?: (string);
  'kind'?: (string);
  'reason'?: (string);
  'actor'?: (string);
  'details'?: ({[key: string]: string});
  'total'?: (number);
}

export interface StartRunRequest__Output {
  'namespace': (string);
  'kind': (string);
  'reason': (string);
  'actor': (string);
  'details': ({[key: string]: string});
  'total': (number);
}
