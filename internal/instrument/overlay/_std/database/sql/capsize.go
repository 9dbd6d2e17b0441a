package sql

import (
	"database/sql/driver"
	"runtime"
)

func capsizeDrivers() map[string]driver.Driver {
	return *runtime.CapsizeStandardVar(&drivers, 10, func(own *map[string]driver.Driver) {
		*own = make(map[string]driver.Driver)
	})
}
