// Original file: proto/onceward/v1/inbox.proto


export interface EventHeader {
  'name'?: (string);
  'value'?: (string);
}

export interface EventHeader__Output {
  'name': (string);
  'value': (string);
}
