// Original file: proto/onceward/v1/admin.proto

import type { Long } from '@grpc/proto-loader';

// Original file: proto/onceward/v1/admin.proto

export const _onceward_v1_ListAuditRequest_Runs = {
  RUNS_UNSPECIFIED: 'RUNS_UNSPECIFIED',
  COLLAPSED: 'COLLAPSED',
  EXPANDED: 'EXPANDED',
} as const;

export type _onceward_v1_ListAuditRequest_Runs =
  | 'RUNS_UNSPECIFIED'
  | 0
  | 'COLLAPSED'
  | 1
  | 'EXPANDED'
  | 2

export type _onceward_v1_ListAuditRequest_Runs__Output = typeof _onceward_v1_ListAuditRequest_Runs[keyof typeof _onceward_v1_ListAuditRequest_Runs]

export interface ListAuditRequest {
  'namespace'?: (string);
  'action'?: (string);
  'actor'?: (string);
  'subject'?: (string);
  'newerThanMs'?: (number | string | Long);
  'pageSize'?: (number);
  'pageToken'?: (string);
  'runs'?: (_onceward_v1_ListAuditRequest_Runs);
  'runId'?: (string);
}

export interface ListAuditRequest__Output {
  'namespace': (string);
  'action': (string);
  'actor': (string);
  'subject': (string);
  'newerThanMs': (string);
  'pageSize': (number);
  'pageToken': (string);
  'runs': (_onceward_v1_ListAuditRequest_Runs__Output);
  'runId': (string);
}
