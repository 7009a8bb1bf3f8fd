// Locates holdfast's cache directory. This is CommonJS, because preload.cjs needs it before any
// TypeScript is loaded.
'use strict';

const { existsSync } = require('node:fs');
const { homedir, tmpdir } = require('node:os');
const path = require('node:path');

function home() {
  try {
    return homedir();
  } catch {
    // A container's user may have neither $HOME nor an entry in /etc/passwd.
    return path.join(tmpdir(), `holdfast-${process.getuid()}`);
  }
}

exports.cacheDir = function cacheDir() {
  const { HOLDFAST_CACHE_DIR: chosen, XDG_CACHE_HOME: xdg } = process.env;
  if (chosen) return path.resolve(chosen.replace(/^~(?=\/|$)/, home));
  const ofCheckout = path.join(__dirname, '../.cache');
  if (existsSync(path.join(ofCheckout, 'programs'))) return ofCheckout;
  // The XDG specification says to ignore a relative path.
  if (xdg && path.isAbsolute(xdg)) return path.join(xdg, 'holdfast');
  return path.join(home(), process.platform === 'darwin' ? 'Library/Caches' : '.cache', 'holdfast');
};
