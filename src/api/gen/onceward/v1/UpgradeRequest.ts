// Original file: proto/onceward/v1/admin.proto


export interface UpgradeRequest {
  'check'?: (boolean);
  'force'?: (boolean);
  'actor'?: (string);
}

export interface UpgradeRequest__Output {
  'check': (boolean);
  'force': (boolean);
  'actor': (string);
}
