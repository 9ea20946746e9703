/**
 * Named exports of undici for `await import('./undici.ts')`: in the bundle, a CommonJS package that is imported dynamically has only
 * `default`.
 * @see https://esbuild.github.io/content-types/#default-interop
 */
export { Agent, fetch, Pool, ProxyAgent } from 'undici';
