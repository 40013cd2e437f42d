package clock

// Now returns the time since an arbitrary origin, which never decreases. Only tests replace it.
var Now = systemNow
