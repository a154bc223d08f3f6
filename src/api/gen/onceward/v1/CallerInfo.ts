// Original file: proto/onceward/v1/admin.proto


export interface CallerInfo {
  'name'?: (string);
  'role'?: (string);
  'namespaces'?: (string)[];
}

export interface CallerInfo__Output {
  'name': (string);
  'role': (string);
  'namespaces': (string)[];
}
