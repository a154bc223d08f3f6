// Original file: proto/onceward/v1/admin.proto


export interface GetRetryStatsRequest {
}

export interface GetRetryStatsRequest__Output {
}
