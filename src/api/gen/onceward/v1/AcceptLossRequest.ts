// Original file: proto/onceward/v1/admin.proto


export interface AcceptLossRequest {
  'check'?: (boolean);
  'shards'?: (string)[];
  'actor'?: (string);
}

export interface AcceptLossRequest__Output {
  'check': (boolean);
  'shards': (string)[];
  'actor': (string);
}
