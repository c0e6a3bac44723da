from tests.support.clock import clock as clock
