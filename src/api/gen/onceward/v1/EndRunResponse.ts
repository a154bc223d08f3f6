// Original file: proto/onceward/v1/admin.proto


export interface EndRunResponse {
}

export interface EndRunResponse__Output {
}
