// Original file: proto/onceward/v1/admin.proto


export interface EndRunRequest {
  'namespace'?: (string);
  'runId'?: (string);
  'succeeded'?: (number);
  'failed'?: (number);
  'released'?: (number);
  'forgotten'?: (number);
  'skipped'?: (number);
  'left'?: (number);
}

export interface EndRunRequest__Output {
  'namespace': (string);
  'runId': (string);
  'succeeded': (number);
  'failed': (number);
  'released': (number);
  'forgotten': (number);
  'skipped': (number);
  'left': (number);
}
