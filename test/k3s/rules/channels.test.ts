import { expect, it } from 'vitest';
import { notOlder, parseChannels, releaseOn } from '../../../src/k3s/rules/channels.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';

const url = 'https://channels.example.org';
const channels = parseChannels('{"data":[{"id":"stable","latest":"v1.33.4+k3s1"},{"id":"v1.31"}]}', url);

it('a channel stands for its latest release', () => {
  expect(releaseOn(channels, 'stable').text).toBe('v1.33.4+k3s1');
});

it('an unknown channel is refused with the known ones', () => {
  expect(() => releaseOn(channels, 'v1.31')).toThrow(
    expect.objectContaining({ code: 'CHANNEL_UNKNOWN', fix: expect.stringContaining('stable') }),
  );
});

it.each(['<html>', '{}', 'null'])('the answer %s is refused, and not taken for an empty list', (text) => {
  expect(() => parseChannels(text, url)).toThrow(expect.objectContaining({ code: 'CHANNELS_UNREADABLE' }));
});

it.each([
  ['is newer than the node', 'v1.33.3+k3s1', [], 'v1.33.4+k3s1'],
  ['is a patch behind', 'v1.33.10+k3s1', [], 'v1.33.10+k3s1'],
  ['is a build behind', 'v1.33.4+k3s2', [], 'v1.33.4+k3s2'],
  ['is behind the servers of a new node', undefined, ['v1.34.1+k3s1'], 'v1.34.1+k3s1'],
  ['is behind only one of the servers', undefined, ['v1.34.1+k3s1', 'v1.33.4+k3s1'], 'v1.33.4+k3s1'],
])('a channel that %s', (_what, own, servers, expected) => {
  const installed = own === undefined ? undefined : mustParseVersion(own);
  const release = notOlder(
    releaseOn(channels, 'stable'),
    installed,
    servers.map((text) => mustParseVersion(text)),
  );
  expect(release.text).toBe(expected);
});
