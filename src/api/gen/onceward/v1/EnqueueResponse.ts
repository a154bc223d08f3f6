// Original file: proto/onceward/v1/inbox.proto


// Original file: proto/onceward/v1/inbox.proto

export const _onceward_v1_EnqueueResponse_Outcome = {
  OUTCOME_UNSPECIFIED: 'OUTCOME_UNSPECIFIED',
  ACCEPTED: 'ACCEPTED',
  DUPLICATE: 'DUPLICATE',
  MISMATCH: 'MISMATCH',
} as const;

export type _onceward_v1_EnqueueResponse_Outcome =
  | 'OUTCOME_UNSPECIFIED'
  | 0
  | 'ACCEPTED'
  | 1
  | 'DUPLICATE'
  | 2
  | 'MISMATCH'
  | 3

export type _onceward_v1_EnqueueResponse_Outcome__Output = typeof _onceward_v1_EnqueueResponse_Outcome[keyof typeof _onceward_v1_EnqueueResponse_Outcome]

export interface EnqueueResponse {
  'outcome'?: (_onceward_v1_EnqueueResponse_Outcome);
  'eventId'?: (string);
}

export interface EnqueueResponse__Output {
  'outcome': (_onceward_v1_EnqueueResponse_Outcome__Output);
  'eventId': (string);
}
