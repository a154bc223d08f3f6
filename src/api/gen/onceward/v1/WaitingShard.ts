// Original file: proto/onceward/v1/admin.proto


export interface WaitingShard {
  'name'?: (string);
  'reason'?: (string);
}

export interface WaitingShard__Output {
  'name': (string);
  'reason': (string);
}
