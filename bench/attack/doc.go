// Package attack tests a running node against malicious clients. Each attack runs alongside a meeting on the same node,
// which must be unaffected.
//
// That meeting must have no lost, modified or injected packet, and no gap over 200 ms. The tests also check for leaked
// goroutines and heap growth. Run all of them with FULL_TESTS=1. The tests of other packages below check one defence in
// isolation, and docs/security.md has the threat model.
//
// # Transport
//
//   - DTLS, STUN or media from an unauthenticated address. Defence: icelite.Responder requires an authenticated check
//     first. Tests: attack.TestClientHelloSpray, attack.TestClientHelloFromNamedCandidate, attack.TestSTUNFlood,
//     attack.TestMediaFromAnotherAddress.
//   - Spoofed or replayed packets. Defence: DTLS and SRTP drop them. Tests: attack.TestClientHelloFromVictimsAddress,
//     attack.TestForgedPacketsFromVictimsAddress, attack.TestReplay.
//   - SSRF through candidates. Defence: Candidates are never dialled or resolved. Tests: attack.TestCandidateSSRF.
//   - Floods of addresses, candidates or ICE restarts. Defence: icelite.maxAddresses, rtc.maxCandidates,
//     rtc.maxRestarts. Tests: attack.TestAddressFlood, attack.TestCandidateFlood, attack.TestICERestartFlood,
//     attack.TestResumeFlood.
//   - Endless or unfinished handshakes. Defence: budget.Handshakes, rtc.handshakeLimit. Tests:
//     attack.TestHandshakesWithoutEnd, rtc.TestHandshakesAreLimited.
//   - Weak or false fingerprints. Defence: sdp.Check and the DTLS handshake. Tests: attack.TestFingerprints.
//   - Foreign, countless or unread SSRCs. Defence: Streams belong to one connection; rtc.maxStreams, rtpio.maxWaiting.
//     Tests: attack.TestSomeoneElsesSSRC, attack.TestSSRCFlood, attack.TestReportFlood, attack.TestUnreadStreams.
//   - SRTP rollover errors and keystream reuse. Defence: rtc.firstSeq; numbering continues under one key. Tests:
//     attack.TestInitialSequenceNumbers, attack.TestSequenceNumbersAreNotReused.
//   - Input that causes a panic. Defence: fault.Unit. Tests: rtc.TestPanicClosesOnePeer, link.TestPanicEndsOneSession.
//
// # RTP, RTCP and data channels
//
//   - Keyframe request floods. Defence: track.keyframeWindow, track.keyframeShare. Tests: attack.TestKeyframeStorm,
//     attack.TestKeyframeStormAcrossNodes, attack.TestKeyframeCrowd, attack.TestKeyframeCrowdAcrossNodes.
//   - NACK floods. Defence: rtc.repairShare. Tests: attack.TestNACKStorm, attack.TestNACKStormAcrossNodes.
//   - False or malformed RTCP. Defence: Feedback applies only to the connection's own streams. Tests:
//     attack.TestFalseFeedback, attack.TestReportGarbage, attack.TestFeedbackAboutOthersStreams.
//   - Malformed RTP. Defence: packet.Parse, rtc.sectionCodec. Tests: attack.TestHeaderExtensions, attack.TestPadding,
//     attack.TestSequenceJumps, attack.TestForeignPayloadTypes.
//   - Malformed payloads and layer structures. Defence: codec.Inspector. Tests: attack.TestCodecGarbage,
//     attack.TestCodecStructures.
//   - A constant maximum audio level. Defence: audio.steadyPackets. Tests: attack.TestLevelAbuse.
//   - Data floods and expensive SCTP chunks. Defence: rtc.dataRate, budget.SCTP. Tests: attack.TestDataFlood,
//     attack.TestDataFloodAcrossNodes, attack.TestChunks.
//   - Never reading data. Defence: delivery.roomBacklogSize. Tests: attack.TestUnreadData.
//
// A publisher that fakes speech-like audio levels is still treated as a speaker. It keeps at most two loudest-speaker
// slots while another speaker has none.
//
// # Signalling and tokens
//
//   - Huge or invalid frames, and compression bombs. Defence: signal.MaxMessage; the WebSocket is closed. Tests:
//     attack.TestFrameLengths, attack.TestInvalidFrames, attack.TestMessageNoise, attack.TestCompressionBomb.
//   - Messages that decode to many times their size. Defence: valuelimit.Max, signal.valueCost, signal.maxCapabilities.
//     Tests: signal.TestMessageWithTooManyValuesIsNotDecoded, signal.TestDenseMessagesAreThrottled,
//     signal.TestClientInfoIsBounded.
//   - Floods of frames, messages or joins. Defence: signal.ConnectionRate, signal.messageRate, join.joinRate. Tests:
//     attack.TestFrameFlood, attack.TestMessageFlood, attack.TestJoinFlood.
//   - Never reading the WebSocket. Defence: signal.maxQueueBytes, signal.writeTimeout. Tests: attack.TestNeverReading,
//     attack.TestSocketsLeftUnread.
//   - Slow or huge headers, and idle connections. Defence: signal.HeaderTimeout, signal.MaxHeaderBytes,
//     signal.IdleTimeout. Tests: attack.TestSlowHeaders, attack.TestHugeHeader, attack.TestIdleConnections.
//   - Many large requests that stall. Defence: intake.sizeLimit, webapi.bufferLimit. Tests: attack.TestStalledRequests,
//     meet.TestStalledUploadsLeaveMemoryForOthers.
//   - Forged or huge tokens. Defence: auth.Verifier, auth.MaxTokenLen. Tests: attack.TestTokens, attack.TestHugeTokens.
//   - Rejoining after removal. Defence: keys.Revocations are replicated and survive restarts. Tests:
//     attack.TestRemovedStaysOut, attack.TestEarlierLongerToken, keys.TestRevocationIsStoredOnce.
//   - Filling a table that all rooms share. Defence: store.RoomTable. Tests: attack.TestChangeFlood,
//     attack.TestRemovalBeyondTheQuota.
//   - Resuming another participant's session. Defence: The token determines the identity. Tests:
//     attack.TestForgedResume.
//   - Hostile names and oversized fields. Defence: signal.MaxName, signal.MaxMetadata, media.maxPermissions. Tests:
//     attack.TestNames, attack.TestOversizedFields.
//   - Floods of updates or tracks. Defence: room.changeRate, media.maxPending. Tests: attack.TestUpdateFlood,
//     attack.TestUpdateFloodAcrossNodes, attack.TestTrackChurnAcrossNodes, attack.TestPendingTrackFlood.
//   - Huge, malformed or repeated SDP. Defence: sdp.Check, sdp.CheckFormer, room.describeRate. Tests:
//     attack.TestOffers, attack.TestOfferFlood, attack.TestAnswers, attack.TestDescriptionTypes,
//     rtc.TestFormerDescriptionIsBounded.
//   - Forbidden subscriptions, or observing hidden participants. Defence: No media or updates are sent. Tests:
//     attack.TestSubscribeAcrossRooms, attack.TestSubscribeWithoutGrant, attack.TestSubscriptionRevoked,
//     attack.TestPeekingUnsubscribed, attack.TestHiddenStaysHidden.
//
// # HTTPS, TURN and other endpoints
//
//   - Unfinished TLS handshakes, or floods of them. Defence: https.handshakeTimeout, rejection.Handshakes. Tests:
//     https.TestSilentClientsTimeOut, https.TestHandshakesAreLimited, turn.TestTLSHandshakesAreLimited.
//   - Filling the HTTPS port with idle connections. Defence: https.maxAnonymous. Tests:
//     https.TestIdleConnectionsLockNobodyOut.
//   - TURN as an open relay. Defence: Allocations need a credential, and reach only nodes' media ports. Tests:
//     turn.TestCredentials, turn.TestOtherPeersAreRefused, turn.TestAliasesAndBroadcastsAreRefused,
//     turn.TestTCPRelayIsRefused.
//   - Floods of TURN allocations or traffic. Defence: turn.maxPerParticipant, turn.allocationRate, turn.sendRate.
//     Tests: turn.TestAllocationsAreBounded, turn.TestQuotaSpansRejoins, turn.TestAllocationRateIsBounded,
//     turn.TestRateIsBounded.
//   - Huge, unfinished or countless API calls. Defence: valuelimit.Max, api.sharesOf; hosts can still delay their
//     application's other hosts. Tests: api.TestValueLimit, api.TestUnfinishedRequests, api.TestFloods.
//   - SSRF through API requests. Defence: destination.Policy. Tests: destination.TestDialerChecksTheResolvedAddress.
//   - Floods of WHIP sessions or agent workers. Defence: whip.maxPerIdentity, agent.maxWorkers. Tests:
//     whip.TestSessionLimitPerIdentity, agent.TestWorkerLimit.
//   - Guessing PINs. Defence: sip.maxTries, sip.perNumber. Tests: sip.TestGuessing, sip.TestPINLimitPerNumber.
//   - Webhook endpoints that hang. Defence: webhook.maxParallel per URL. Tests:
//     webhook.TestSlowRoomsAndDeadTargetsDelayNobody.
//   - CSRF against the console. Defence: Other origins are refused. Tests: console.TestOtherPagesAreRefused.
//
// # Meeting service
//
//   - Sign-in CSRF and open redirects. Defence: signin.attempt, signin.localPath. Tests: signin.TestCSRF,
//     signin.TestOpenRedirect.
//   - Foreign or replayed ID tokens, and edited cookies. Defence: signin.keySet, signin.sessions. Tests:
//     signin.TestForeignIDToken, signin.TestReplay, signin.TestForgedSession.
//   - Unverified or look-alike email domains. Defence: signin.userOf, signin.InDomain. Tests: signin.TestWhoMayCreate.
//   - Filling the store. Defence: signin.sessionLimit, decisions.ShardLimit. Tests: signin.TestSignInFlood,
//     meet.TestOneOwnerCannotFillTheStore.
//   - Fetching another meeting's files. Defence: Names are looked up in the host's own room. Tests:
//     meet.TestFilesAreForTheHostOnly.
//   - HTML in minutes. Defence: recordings.contentTypes. Tests: meet.TestServeFile.
//
// TestMeetingBadRequests and TestMeetingFlood in bench/integration cover guessed links, cross-site requests and a
// flooded waiting room.
package attack
