/**
 * Builds if a source is newer than the last whole build. For `prepare`, which npm runs twice for an installation from git, and also for
 * `npm ci` and `npm pack`.
 */
import { isBuilt } from './last-build.ts';

if (!isBuilt()) await import('./build.ts');
